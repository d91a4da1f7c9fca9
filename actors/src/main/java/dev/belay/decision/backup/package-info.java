/** Rules for backups: schedules, which copy to read, and retention. */
@NullMarked
package dev.belay.decision.backup;

import org.jspecify.annotations.NullMarked;
