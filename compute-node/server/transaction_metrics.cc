// See transaction_metrics.h.
#include "compute-node/server/transaction_metrics.h"

#include "common/rpc/metric_values.h"

namespace sextant::server {

void AddTransactionMetrics(const sql::ContentionWatch::Totals& totals,
                           std::vector<prometheus::MetricFamily>* families) {
  prometheus::MetricFamily wait_time =
      rpc::Total("sextant_row_lock_wait_seconds_total", "Time spent waiting for row locks", 0);
  wait_time.metric[0].counter.value = absl::ToDoubleSeconds(totals.lock_wait_time);
  families->insert(
      families->end(),
      {rpc::Total("sextant_concurrent_transactions_total", "Concurrent transactions begun",
                  totals.concurrent),
       rpc::Total("sextant_transaction_escalations_total",
                  "Concurrent transactions that took the write lock before COMMIT",
                  totals.escalations),
       rpc::Total("sextant_transaction_replays_total", "Replays of transactions on a newer state",
                  totals.replays),
       rpc::Total("sextant_transaction_conflicts_total",
                  "Transactions that failed because a result had changed", totals.conflicts),
       rpc::Total("sextant_row_lock_waits_total", "Waits for row locks", totals.lock_waits),
       wait_time});
}

}  // namespace sextant::server
