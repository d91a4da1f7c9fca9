/** Parses and validates the node configuration. */
@NullMarked
package dev.belay.config;

import org.jspecify.annotations.NullMarked;
