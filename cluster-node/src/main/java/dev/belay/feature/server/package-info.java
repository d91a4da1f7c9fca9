/** The API for servers: maintenance mode, quarantine and disarming. */
@NullMarked
package dev.belay.feature.server;

import org.jspecify.annotations.NullMarked;
