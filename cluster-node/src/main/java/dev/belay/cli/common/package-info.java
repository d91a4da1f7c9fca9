/** The options and output that all commands share. */
@NullMarked
package dev.belay.cli.common;

import org.jspecify.annotations.NullMarked;
