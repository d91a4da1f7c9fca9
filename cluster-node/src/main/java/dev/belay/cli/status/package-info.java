/**
 * The monitoring commands: {@code belay status}, {@code what-if}, {@code events}, {@code tasks} and
 * {@code alert}.
 */
@NullMarked
package dev.belay.cli.status;

import org.jspecify.annotations.NullMarked;
