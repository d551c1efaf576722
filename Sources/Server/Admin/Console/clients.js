// SPDX-License-Identifier: Apache-2.0
// The Kafka and gRPC connections of all servers.

import { follow } from "./api.js";
import { DataTable } from "./data-table.js";
import { h, Part, searchField } from "./dom.js";
import { serverName, watch } from "./figures.js";
import { ago, bytes, commas, count, number } from "./format.js";

/**
 * @typedef {{server: number, protocol: string, address: string, principal: string, proof: string,
 *   tls_version: string, software: string, connect_time_ms: number, received_bytes: number,
 *   sent_bytes: number, client_id: string}} Connection
 * @typedef {{connections: Connection[], missing_servers: {server: number}[]}} ClientList
 */

/** @type {import("./data-table.js").Column<Connection>[]} */
const COLUMNS = [
  ["Principal", ({ principal }) => principal, "principal"],
  ["Address", ({ address }) => address, "nowrap"],
  ["Protocol", ({ protocol }) => (protocol === "grpc" ? "gRPC" : "Kafka"), "nowrap"],
  ["Software", ({ software }) => software || "–", "extra"],
  ["Security", ({ tls_version: tls, proof }) => commas(tls ? `TLS ${tls}` : "plaintext", proof), "nowrap"],
  ["Server", ({ server }) => serverName(server), "nowrap"],
  ["Connected", (connection) => ago(connection.connect_time_ms), "number"],
  ["Bytes in", (connection) => bytes(connection.received_bytes), "number"],
  ["Bytes out", (connection) => bytes(connection.sent_bytes), "number"],
  ["Client id", ({ client_id: id }) => id || "–", "extra"],
];

/** @param {Connection} connection */
const key = ({ server, protocol, address, connect_time_ms: time }) => [server, protocol, address, time].join();

/** @param {Connection} connection */
const searchText = (connection) =>
  COLUMNS.filter(([, , classes]) => classes !== "number").map(([, text]) => text(connection)).join(" ");

/**
 * @param {HTMLElement} view
 * @param {{signal: AbortSignal}} route
 */
export function clients(view, { signal }) {
  const content = new Part("Clients", { class: "page" }), search = searchField("Search clients");
  const table = new DataTable("Connections", key, COLUMNS);
  content.heading.replaceWith(h("h1", "Clients"));
  content.body.append(h("div.tools", search), table.node);
  view.append(content.node);
  /** @type {ClientList} */
  let list = { connections: [], missing_servers: [] };
  const show = () => {
    const wanted = search.value.trim().toLowerCase();
    const found = list.connections.filter((each) => !wanted || searchText(each).toLowerCase().includes(wanted));
    table.show(found);
    const missing = list.missing_servers.map(({ server }) => serverName(server)).join(", ");
    const total = `${wanted && `${count(found.length)} of `}${number(list.connections.length, "connection")}.`;
    content.say(missing ? `${total} The list is incomplete: no response from ${missing}.` : total);
  };
  search.addEventListener("input", show);
  follow(content, 5, signal, "clients", (/** @type {ClientList} */ response) => {
    list = response;
    show();
  });
  watch(signal, () => table.rows.refresh());
  return "Clients";
}
