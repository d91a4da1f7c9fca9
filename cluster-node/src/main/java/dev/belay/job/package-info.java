/** Long, cancellable jobs and their progress. */
@NullMarked
package dev.belay.job;

import org.jspecify.annotations.NullMarked;
