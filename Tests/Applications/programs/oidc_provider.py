# SPDX-License-Identifier: Apache-2.0
"""Runs oidc-provider-mock on a free port of loopback, which it prints, until its input ends."""

import sys

import oidc_provider_mock
from authlib.oauth2.rfc6749 import AuthorizationCodeGrant

# By default it takes only clients with a secret.
AuthorizationCodeGrant.TOKEN_ENDPOINT_AUTH_METHODS.append("none")

with oidc_provider_mock.run_server_in_thread() as provider:
    print(provider.server_port, flush=True)
    sys.stdin.read()
