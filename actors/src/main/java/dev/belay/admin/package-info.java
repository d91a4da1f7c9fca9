/**
 * The admin actor, and the interfaces through which features read the cluster state, request
 * changes and query servers.
 */
@NullMarked
package dev.belay.admin;

import org.jspecify.annotations.NullMarked;
