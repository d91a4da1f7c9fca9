/** The tasks of all nodes, and the activity log, which tells the cluster log in sentences. */
@NullMarked
package dev.belay.feature.activity;

import org.jspecify.annotations.NullMarked;
