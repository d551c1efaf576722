// SPDX-License-Identifier: Apache-2.0

// Keeps Dispatch from ending the program while it has no file descriptor left.
//
// The module has no interface: linking it replaces `open` in the whole process. So only the `cordwood`
// program depends on it, and no library product does.
