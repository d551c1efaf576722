// SPDX-License-Identifier: Apache-2.0

// The identity providers that a server trusts, and requests to them (OpenID Connect, OAuth 2.0).
//
//     token ──▶ TrustedIssuers ──▶ IssuerKeys ──▶ KeySet ◀── IssuerClient ◀──▶ issuer
//     console, cordwood login ──▶ OAuthClient ───────────────────┘
//
// `TrustedIssuers` verifies tokens with the keys that it has, so an issuer's outage ends no session.
// `OAuthClient` obtains tokens; `ConsoleLogin` does so for a browser.
