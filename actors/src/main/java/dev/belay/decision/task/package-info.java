/** The long operations of all nodes, as the cluster log records them. */
@NullMarked
package dev.belay.decision.task;

import org.jspecify.annotations.NullMarked;
