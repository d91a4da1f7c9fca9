/** Parses user input (JSON, YAML, sizes and addresses), and makes it safe to show in messages. */
@NullMarked
package dev.belay.input;

import org.jspecify.annotations.NullMarked;
