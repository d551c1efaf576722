// SPDX-License-Identifier: Apache-2.0

// Limits on the lines that repeated events get in a log: once for each event and period, up to a total.
