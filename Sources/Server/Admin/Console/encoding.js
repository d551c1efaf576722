// SPDX-License-Identifier: Apache-2.0
// Converts between bytes, UTF-8 and the base64 of the JSON API.

const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
export const lenient = new TextDecoder("utf-8", { ignoreBOM: true });

/** @param {string} base64 */
export const decode = (base64) => Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));

/** @param {Uint8Array | ArrayBuffer} bytes */
export const encode = (bytes) =>
  btoa(Array.from(new Uint8Array(bytes), (byte) => String.fromCharCode(byte)).join(""));

/** @param {string} text */
export const utf8 = (text) => new TextEncoder().encode(text);

/**
 * The text of valid UTF-8, or undefined.
 * @param {Uint8Array} bytes
 */
export function validText(bytes) {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}
