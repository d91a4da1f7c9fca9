package dev.belay.feature.vm;

import dev.belay.admin.ServerQueries;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ReplyAwaiter;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.model.ServerName;
import dev.belay.server.ServerQueryHandler.ChannelOpened;
import org.apache.pekko.stream.javadsl.Source;

/** Starts long-running jobs on servers for HTTP handlers. */
public record ServerJobs(ServerQueries servers) {
    /** Blocks until the job has started, and returns its progress. A refusal is a conflict. */
    public Source<ProgressLine, ?> start(
            ServerName server, ServerQueries.Query<ChannelOpened> request) {
        var reply = HandlerGroup.await(servers.openStream(server, request));
        return ProgressChannel.decode(
                ReplyAwaiter.getOrThrow(
                        reply, ReplyAwaiter.asConflict(VmResource.NOTHING_CHANGED, "Try again.")));
    }
}
