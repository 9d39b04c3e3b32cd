import{a,b,c}from"./chunk-5TMIAFJT.js";import"./chunk-ITP66XWF.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
