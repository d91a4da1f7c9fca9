/** Reads and quotes user input: JSON, YAML, sizes and addresses. */
@NullMarked
package dev.belay.input;

import org.jspecify.annotations.NullMarked;
