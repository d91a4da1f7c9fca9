/** Shared value types, such as names, epochs, VM specifications and protection levels. */
@NullMarked
package dev.belay.model;

import org.jspecify.annotations.NullMarked;
