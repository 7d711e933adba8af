// SPDX-License-Identifier: Apache-2.0
//
// Writes a snapshot into the folder args[0]. Its lock nodes have one valid
// sequence number left. /aged/ours is marked as trivet's, /aged/theirs is not.

import java.io.File;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.server.DataTree;
import org.apache.zookeeper.server.persistence.FileTxnSnapLog;

public class AgedSnapshot {
  public static void main(String[] args) throws Exception {
    DataTree tree = new DataTree();
    for (String path : new String[] {"/aged", "/aged/ours", "/aged/theirs"}) {
      String data = path.endsWith("ours") ? "trivet container" : "";
      tree.createNode(path, data.getBytes(), ZooDefs.Ids.OPEN_ACL_UNSAFE, 0, -1, 1, 1);
      if (!path.equals("/aged")) tree.setCversionPzxid(path, Integer.MAX_VALUE - 1, 1);
    }
    tree.lastProcessedZxid = 1;
    File folder = new File(args[0]);
    new FileTxnSnapLog(folder, folder).save(tree, new ConcurrentHashMap<>(), true);
    System.out.println("is written");
    System.exit(0);
  }
}
