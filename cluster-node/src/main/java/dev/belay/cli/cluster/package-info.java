/** The commands for cluster-wide settings: traffic encryption and automatic failover. */
@NullMarked
package dev.belay.cli.cluster;

import org.jspecify.annotations.NullMarked;
