/** The event-sourcing shell shared by all entities. */
@NullMarked
package dev.belay.entity;

import org.jspecify.annotations.NullMarked;
