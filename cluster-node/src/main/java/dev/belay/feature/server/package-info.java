/**
 * The API for managing servers, including maintenance mode, quarantine and temporarily disabling
 * failover.
 */
@NullMarked
package dev.belay.feature.server;

import org.jspecify.annotations.NullMarked;
