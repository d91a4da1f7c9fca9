/** Runs and monitors fence agents, the external programs that power off failed servers. */
@NullMarked
package dev.belay.fencing;

import org.jspecify.annotations.NullMarked;
