/** Options and output helpers that are shared by all commands. */
@NullMarked
package dev.belay.cli.common;

import org.jspecify.annotations.NullMarked;
