/** The server entity, and the actors that execute orders on each server. */
@NullMarked
package dev.belay.server;

import org.jspecify.annotations.NullMarked;
