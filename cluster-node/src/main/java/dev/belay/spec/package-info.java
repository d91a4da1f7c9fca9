/** Parses and validates VM definition files. */
@NullMarked
package dev.belay.spec;

import org.jspecify.annotations.NullMarked;
