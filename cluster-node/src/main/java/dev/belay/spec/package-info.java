/** Parses and validates VM specifications. */
@NullMarked
package dev.belay.spec;

import org.jspecify.annotations.NullMarked;
