/**
 * The event-sourced actor that manages a server, and the actors that execute commands on each
 * server.
 */
@NullMarked
package dev.belay.server;

import org.jspecify.annotations.NullMarked;
