/** Long-running jobs that report progress and can be canceled. */
@NullMarked
package dev.belay.job;

import org.jspecify.annotations.NullMarked;
