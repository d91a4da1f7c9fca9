/** Reads the JSON files that earlier releases wrote. */
@NullMarked
package dev.belay.format;

import org.jspecify.annotations.NullMarked;
