/** Shared value types: names, epochs, specs and levels. No behavior beyond validation. */
@NullMarked
package dev.belay.model;

import org.jspecify.annotations.NullMarked;
