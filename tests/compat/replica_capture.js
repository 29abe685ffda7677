// replica_capture.js CLUSTER_JSON FILE: follows the binlog with ZongJi, from any node that serves it.
// Prints one line for each commit that changes the table `ledger`, and ends at the first row of the table `done`.
import fs from 'node:fs';
import ZongJi from '@vlasky/zongji';

const [clusterFile, firstFile] = process.argv.slice(2);
let saved = {filename: firstFile, position: 4};
let attempts = 0;

function follow() {
  const nodes = JSON.parse(fs.readFileSync(clusterFile)).nodes.filter(node => node.mysql);
  const [host, port] = nodes[attempts++ % nodes.length].mysql.split(':');
  const stream = new ZongJi({host, port, user: 'root'});
  let filename = saved.filename, steps = [], isOver = false;
  const moveOn = () => {
    if (isOver) return;
    isOver = true;
    stream.stop();
    setTimeout(follow, 20);
  };
  stream.on('error', error => {
    if (error.errno === 1236) throw error;
    moveOn();
  });
  stream.on('binlog', event => {
    if (isOver) return;
    const table = event.rows && event.tableMap[event.tableId].tableName;
    if (event.getTypeName() === 'Rotate') filename = event.binlogName;
    if (table === 'ledger') steps.push(...event.rows.map(row => [row.before.n, row.after.n]));
    if (table === 'done') process.exit(0);
    if (event.getTypeName() !== 'Xid') return;
    saved = {filename, position: event.nextPosition};
    if (steps.length > 0) fs.writeSync(1, JSON.stringify({lsn: Number(event.xid), steps, attempts}) + '\n');
    steps = [];
    if (Math.random() < 0.01) moveOn();
  });
  stream.start({...saved, serverId: 8,
                includeEvents: ['rotate', 'tablemap', 'writerows', 'updaterows', 'deleterows', 'xid']});
}

follow();
