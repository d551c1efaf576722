// SPDX-License-Identifier: Apache-2.0

package org.eclipse.jetty.security;

import org.eclipse.jetty.server.Handler;

/**
 * Stands in for the class of Jetty 12, which the wheel with Kafka's jars lacks. Connect's REST
 * server loads it, but makes no instance.
 */
public abstract class SecurityHandler extends Handler.Wrapper {}
