/** Runs and monitors fence agents. */
@NullMarked
package dev.belay.fencing;

import org.jspecify.annotations.NullMarked;
