// SPDX-License-Identifier: Apache-2.0
// Server-sent events over fetch, since EventSource cannot send a token.

import { credentials } from "./login.js";

/**
 * Reads the events of a path until the server ends them, or `signal`.
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {{open: () => void, message: (message: object) => void}} listener
 * @returns {Promise<{code: string, message: string} | undefined>} The server's error, if it has sent one.
 */
export async function readEvents(path, signal, listener) {
  try {
    const response = await fetch(`api/v1/${path}`, { headers: await credentials(), signal, cache: "no-store" });
    if (!response.ok || !response.body) return (await response.json()).error;
    listener.open();
    const reader = response.body.getReader(), decoder = new TextDecoder();
    let rest = "", failure;
    for (let chunk = await reader.read(); !chunk.done && !signal.aborted; chunk = await reader.read()) {
      const lines = decoder.decode(chunk.value, { stream: true }).split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      for (const line of lines.filter((text) => text.startsWith("data: "))) {
        const message = JSON.parse(line.slice("data: ".length));
        if (message.error) failure = message.error;
        else listener.message(message);
      }
    }
    return failure;
  } catch {
    // The connection was lost or aborted.
    return undefined;
  }
}
