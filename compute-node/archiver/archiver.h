// Archiver: keeps the archive that a volume's setting asks for, while this node is its writer.
//
// The next writer's archiver goes on where this one ended. Two at once do no harm, because each
// object has the timeline of its writer in its name.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "backup/archive/setting.h"
#include "common/base/instant.h"
#include "common/run/thread.h"
#include "compute-node/archiver/archive_session.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

struct ArchiverStatus {
  std::optional<ArchiveSetting> setting;  // nullopt: the volume is not archived
  ArchiveProgress progress;
  absl::Duration behind;  // everything that was durable so long ago could be restored; 0: all can
  std::string trouble;    // why the log is not archived now; it is tried again. Empty: it is
};

class Archiver {
 public:
  // The volume need not be open yet. Volume and write lock outlive it.
  Archiver(compute::WriterVolume* volume, compute::WriteLock* write_lock,
           ArchiverOptions options = {});
  ~Archiver() { Stop(); }

  // Archives what is durable by now, if it can be done in so long, and ends.
  void Finish(absl::Duration patience);
  // Nothing of it runs any more when it returns, which may take long if the volume is not shut
  // down.
  void Stop();
  // Whether all of its work ends within `patience`, after Finish.
  bool AwaitEnd(absl::Duration patience);
  ArchiverStatus status() const;

 private:
  void Run();
  absl::Status Step();
  absl::Status CheckSetting();
  void ChangeSession(const std::optional<ArchiveSetting>& setting);
  absl::Status CheckGoesOn(uint64_t session);

  compute::WriterVolume& volume_;
  const ArchiverOptions options_;
  SettingKeeper keeper_;
  absl::Status checked_;                     // how the last look at the setting ended
  std::shared_ptr<ArchiveSession> session_;  // changed by the archiver's thread, under the mutex
  mutable std::mutex mutex_;                 // of what follows
  run::Condition changed_;
  bool is_stopping_ = false;
  bool is_finished_ = false;
  bool has_ended_ = false;
  Instant stop_by_;
  std::optional<ArchiveSetting> setting_;
  uint64_t session_number_ = 0;
  Instant next_check_;
  Instant flush_by_;  // the session may use the target until then, although its setting is gone
  Instant even_at_;   // everything that was durable then is archived
  absl::Status trouble_;
  run::Thread thread_;  // last: it uses the others
};

}  // namespace sextant::backup
