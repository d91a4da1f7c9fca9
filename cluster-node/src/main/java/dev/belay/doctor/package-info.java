/**
 * The read-only checks behind {@code belay doctor}. Each check gathers facts about the machine and
 * passes them to a pure function, which returns findings and remedies.
 */
@NullMarked
package dev.belay.doctor;

import org.jspecify.annotations.NullMarked;
