/**
 * The commands for accounts and authentication: {@code belay user}, {@code token}, {@code login}
 * and {@code logout}.
 */
@NullMarked
package dev.belay.cli.access;

import org.jspecify.annotations.NullMarked;
