/** {@code belay server}. */
@NullMarked
package dev.belay.cli.server;

import org.jspecify.annotations.NullMarked;
